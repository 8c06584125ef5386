package scope

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"time"

	godbus "github.com/godbus/dbus/v5"
)

// Logout describes how systemd-logind ends a process when a user logs out.
type Logout struct {
	Effect string // completes the sentence "The process is …"
	Remedy string
}

// loginCgroup matches the cgroups that logind stops: a user's instance of systemd, and a login
// session. The user need not be the one who runs the process, as after sudo.
var loginCgroup = regexp.MustCompile(`^/user\.slice/user-(\d+)\.slice/(user@|session-)`)

// See org.freedesktop.login1(5).
const (
	logindName    = "org.freedesktop.login1"
	logindPath    = "/org/freedesktop/login1"
	logindTimeout = 10 * time.Second
)

// CheckLogout returns how a logout would end this process and the tasks that it starts, or nil if
// they outlive every login. It asks logind only if the process belongs to a login.
func CheckLogout(ctx context.Context) (*Logout, error) {
	group, err := cgroupOf(os.Getpid())
	if err != nil {
		return nil, err
	}
	match := loginCgroup.FindStringSubmatch(group)
	if match == nil {
		return nil, nil
	}
	uid, inSession := match[1], match[2] == "session-"
	ctx, cancel := context.WithTimeout(ctx, logindTimeout)
	defer cancel()
	login, err := readLoginSettings(ctx, uid)
	if err != nil {
		return nil, fmt.Errorf("ask systemd-logind about uid %s: %w", uid, err)
	}
	switch {
	case inSession && login.killsSessions():
		return &Logout{
			Effect: "stopped when this login session ends, because systemd-logind kills the processes of " + login.user,
			Remedy: fmt.Sprintf("add %s to KillExcludeUsers in /etc/systemd/logind.conf, and restart systemd-logind", login.user),
		}, nil
	case !inSession && !login.linger:
		return &Logout{
			Effect: fmt.Sprintf("stopped when %s logs out, because lingering is disabled", login.user),
			Remedy: fmt.Sprintf(`run "sudo loginctl enable-linger %s"`, login.user),
		}, nil
	}
	return nil, nil
}

// loginSettings holds the settings of logind that apply to one user; see logind.conf(5).
type loginSettings struct {
	user   string
	linger bool // the user's instance of systemd keeps running without a session

	killUserProcesses bool
	killOnlyUsers     []string
	killExcludeUsers  []string
}

// killsSessions reports whether logind kills what remains of the user's sessions when they end.
func (s loginSettings) killsSessions() bool {
	excluded := s.killExcludeUsers
	if len(excluded) == 0 {
		excluded = []string{"root"} // the default, which the property does not show
	}
	switch {
	case slices.Contains(excluded, s.user):
		return false
	case len(s.killOnlyUsers) > 0:
		return slices.Contains(s.killOnlyUsers, s.user)
	}
	return s.killUserProcesses
}

// readLoginSettings fails if logind is not running or does not manage the user.
func readLoginSettings(ctx context.Context, uid string) (s loginSettings, err error) {
	conn, err := godbus.ConnectSystemBus(godbus.WithContext(ctx))
	if err != nil {
		return s, err
	}
	defer conn.Close()
	userPath := godbus.ObjectPath(logindPath + "/user/_" + uid)
	for _, property := range []struct {
		path        godbus.ObjectPath
		iface, name string
		value       any
	}{
		{userPath, "User", "Name", &s.user},
		{userPath, "User", "Linger", &s.linger},
		{logindPath, "Manager", "KillUserProcesses", &s.killUserProcesses},
		{logindPath, "Manager", "KillOnlyUsers", &s.killOnlyUsers},
		{logindPath, "Manager", "KillExcludeUsers", &s.killExcludeUsers},
	} {
		object := conn.Object(logindName, property.path)
		call := object.CallWithContext(ctx, "org.freedesktop.DBus.Properties.Get", godbus.FlagNoAutoStart, logindName+"."+property.iface, property.name)
		if err := call.Store(property.value); err != nil {
			return s, fmt.Errorf("read %s: %w", property.name, err)
		}
	}
	return s, nil
}
