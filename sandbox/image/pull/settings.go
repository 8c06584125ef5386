//go:build linux

package pull

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/google/go-containerregistry/pkg/name"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/program/config"
)

// dockerCertsDir has a directory of CA certificates for each registry.
const dockerCertsDir = "/etc/docker/certs.d"

// settings is the operator's registry configuration. The maps are keyed by host[:port].
type settings struct {
	mirrors map[string][]*url.URL
	caFiles map[string][]string
	allowed allowList
}

func settingsPath() string {
	return cmp.Or(os.Getenv("DEWAR_REGISTRIES"), "/etc/dewar/registries.yaml")
}

// loadSettings reads the settings file. The default file is optional.
func loadSettings() (*settings, error) {
	s := &settings{mirrors: map[string][]*url.URL{}, caFiles: map[string][]string{}}
	file, err := readSettingsFile(settingsPath())
	if errors.Is(err, fs.ErrNotExist) && os.Getenv("DEWAR_REGISTRIES") == "" {
		return s, nil
	}
	if err != nil {
		return nil, err
	}
	return s, config.FromFile([]config.Option{
		{Name: "mirror", Repeated: true, Set: s.addMirror},
		{Name: "ca-file", Repeated: true, Set: s.addCAFile},
		{Name: "allow-address", Repeated: true, Set: s.allowed.add},
	}, file)
}

func readSettingsFile(path string) (config.File, error) {
	if os.Getenv(parentPIDEnv) == "" {
		return config.Load(path)
	}
	// The parent has checked the file's owner, which is not visible in the outer namespace.
	data, err := os.ReadFile(path)
	if err != nil {
		return config.File{}, err
	}
	return config.Parse(path, string(data))
}

// cutRegistry splits REGISTRY=VALUE and normalizes the registry's name.
func cutRegistry(entry, example string) (registry, value string, err error) {
	host, value, _ := strings.Cut(entry, "=")
	parsed, err := name.NewRegistry(strings.ToLower(host), name.StrictValidation)
	if err != nil || value == "" {
		return "", "", fmt.Errorf("expected a value such as %s", example)
	}
	return parsed.Name(), value, nil
}

func (s *settings) addMirror(entry string) error {
	registry, value, err := cutRegistry(entry, "docker.io=https://mirror.example.com")
	if err != nil {
		return err
	}
	u, err := url.Parse(value)
	if err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Host == "" || u.User != nil || u.RawQuery != "" {
		return errors.New("the mirror must be an http or https URL without credentials or a query")
	}
	s.mirrors[registry] = append(s.mirrors[registry], u)
	return nil
}

func (s *settings) addCAFile(entry string) error {
	registry, path, err := cutRegistry(entry, "registry.example.com=/etc/dewar/registry-ca.pem")
	if err != nil {
		return err
	}
	if !filepath.IsAbs(path) {
		return errors.New("the path must be absolute")
	}
	s.caFiles[registry] = append(s.caFiles[registry], path)
	return nil
}

// rootCAs returns the CA certificates to trust for a registry or mirror, or nil if those are
// only the host's.
func (s *settings) rootCAs(host string) (*x509.CertPool, error) {
	host = strings.ToLower(host)
	entries, _ := os.ReadDir(filepath.Join(dockerCertsDir, host)) // optional, and may be private to root
	var paths []string
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), ".crt") {
			paths = append(paths, filepath.Join(dockerCertsDir, host, e.Name()))
		}
	}
	if configured := s.caFiles[host]; configured != nil {
		paths = configured
	}
	if paths == nil {
		return nil, nil
	}
	pool, err := x509.SystemCertPool()
	if err != nil {
		return nil, fmt.Errorf("read the host's CA certificates: %w", err)
	}
	for _, path := range paths {
		data, err := safefile.ReadPEM(path)
		if err != nil {
			return nil, fmt.Errorf("read the CA certificate for %s: %w", host, err)
		}
		if !pool.AppendCertsFromPEM(data) {
			return nil, fmt.Errorf("read the CA certificate for %s: %s contains no PEM certificate", host, path)
		}
	}
	return pool, nil
}

// allowList holds the private targets that any registry may refer to.
type allowList struct {
	hosts    []string
	networks []netip.Prefix
}

func (l *allowList) add(entry string) error {
	if network, err := netip.ParsePrefix(entry); err == nil {
		l.networks = append(l.networks, network)
	} else if addr, err := netip.ParseAddr(entry); err == nil {
		l.networks = append(l.networks, netip.PrefixFrom(addr, addr.BitLen()))
	} else if entry != "" && !strings.ContainsAny(entry, "/:* ") {
		l.hosts = append(l.hosts, strings.ToLower(entry))
	} else {
		return errors.New("expected a host name without a port, an IP address, or a network such as 10.0.0.0/8")
	}
	return nil
}
