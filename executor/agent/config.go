package agent

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/dewarhq/dewar/mesos/mesosapi"
)

// Config locates the agent and identifies the executor. Zero values, except in TLS, select the Mesos defaults.
type Config struct {
	Endpoint    string // host:port, from MESOS_AGENT_ENDPOINT
	Socket      string // from MESOS_DOMAIN_SOCKET; overrides Endpoint
	Actor       string // the agent's actor name, from MESOS_SLAVE_PID; default slave(1)
	Token       string // MESOS_EXECUTOR_AUTHENTICATION_TOKEN
	Secure      bool   // use HTTPS; ignored for Socket
	TLS         TLS    // if Secure
	JSON        bool   // use JSON instead of protobuf, for debugging
	FrameworkID string
	ExecutorID  string
	Log         func(format string, args ...any) // nil: nothing is logged

	// VerifyImplied is true if TLS verifies the agent only because the agent requires client
	// certificates, from which Mesos infers that too.
	VerifyImplied bool
}

// TLS holds the certificate settings.
type TLS = mesosapi.TLS

// FromEnvironment reads the variables that an agent sets for its executors.
//
// An agent does not advertise that it uses HTTPS. The operator passes the agent's
// LIBPROCESS_SSL_* variables to executors with --executor_environment_variables
// (https://mesos.apache.org/documentation/latest/ssl/). The legacy SSL_* names are also
// accepted.
func FromEnvironment(getenv func(name string) string) Config {
	actor, endpoint, _ := strings.Cut(getenv("MESOS_SLAVE_PID"), "@")
	prefix := "LIBPROCESS_SSL_"
	if getenv(prefix+"ENABLED") == "" {
		prefix = "SSL_"
	}
	enabled := func(name string) bool { return getenv(prefix+name) == "1" || getenv(prefix+name) == "true" }
	c := Config{
		Endpoint: getenv("MESOS_AGENT_ENDPOINT"), Socket: getenv("MESOS_DOMAIN_SOCKET"), Actor: actor,
		Token: getenv("MESOS_EXECUTOR_AUTHENTICATION_TOKEN"), FrameworkID: getenv("MESOS_FRAMEWORK_ID"), ExecutorID: getenv("MESOS_EXECUTOR_ID"),
	}
	if enabled("ENABLED") {
		c.Secure = true
		verify := enabled("VERIFY_SERVER_CERT") || enabled("VERIFY_CERT")
		c.VerifyImplied = !verify && (enabled("REQUIRE_CLIENT_CERT") || enabled("REQUIRE_CERT"))
		c.TLS = TLS{
			SkipVerify: !verify && !c.VerifyImplied,
			ReverseDNS: true, // as in Mesos
			CAPath:     cmp.Or(getenv(prefix+"CA_FILE"), getenv(prefix+"CA_DIR")),
			CASetting:  prefix + "CA_FILE",
			Cert:       getenv(prefix + "CERT_FILE"),
			Key:        getenv(prefix + "KEY_FILE"),
		}
	}
	c.Endpoint = cmp.Or(c.Endpoint, endpoint)
	return c
}

func (c Config) validate() error {
	var errs []error
	if c.FrameworkID == "" {
		errs = append(errs, errors.New("missing framework ID (MESOS_FRAMEWORK_ID)"))
	}
	if c.ExecutorID == "" {
		errs = append(errs, errors.New("missing executor ID (MESOS_EXECUTOR_ID)"))
	}
	if c.Socket == "" && c.Endpoint == "" {
		errs = append(errs, errors.New("missing agent address (MESOS_AGENT_ENDPOINT)"))
	} else if c.Socket == "" {
		if _, _, err := net.SplitHostPort(c.Endpoint); err != nil {
			errs = append(errs, fmt.Errorf("invalid agent endpoint %q: %w", c.Endpoint, err))
		}
	}
	return errors.Join(errs...)
}
