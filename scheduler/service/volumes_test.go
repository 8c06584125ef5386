package service

import (
	"bytes"
	"strings"
	"testing"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
)

// adoptVolume records a volume "data" of an instance of the job in webFile.
func adoptVolume(t *testing.T, s *Service, id string, instance int) {
	t.Helper()
	v := fsm.Volume{ID: id, Job: webKey, Instance: instance, Name: "data", Size: 1 << 30, Host: "h1", Agent: "a1", Role: "dewar"}
	if _, err := s.store.Propose(t.Context(), fsm.Event{At: time.Now(), VolumeSeen: &fsm.VolumeSeen{Job: webKey, Volume: v}}); err != nil {
		t.Fatal(err)
	}
}

// webFileWith returns webFile with more fields for the job and its task.
func webFileWith(jobFields, taskFields string) []byte {
	return []byte(strings.Replace(webFile, "task: {", jobFields+" task: {"+taskFields+", ", 1))
}

const dataStorage = "storage: [{name: data, size: 1GB}]"

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got error %v, want one with %q", err, text)
	}
}

// newStorageService returns a service whose job in webFile is stopped.
func newStorageService(t *testing.T) *Service {
	t.Helper()
	s := newTestService(t)
	s.config.CanReserve = true
	if _, err := s.Kill(t.Context(), caller(Deploy), webKey, v1.Kill{}); err != nil {
		t.Fatal(err)
	}
	return s
}

func TestInvalidStorageIsRejected(t *testing.T) {
	s := newStorageService(t)
	adoptVolume(t, s, "v1", 0)
	_, err := s.Create(t.Context(), caller(Deploy), webFileWith("", "storage: [{name: data, size: 500MB}]"))
	wantError(t, err, "cannot shrink storage data to 500MB")
	_, err = s.Create(t.Context(), caller(Deploy), webFileWith("update_config: {overlap: true},", dataStorage))
	wantError(t, err, "overlap cannot be used with storage")
	_, err = s.Create(t.Context(), caller(Deploy), webFileWith("instances: all,", dataStorage))
	wantError(t, err, "instances: all cannot be used with storage")

	if _, err := s.SetQuota(t.Context(), caller(Admin), "www", v1.Resources{Disk: new(int64(1 << 29))}); err != nil {
		t.Fatal(err)
	}
	_, err = s.Create(t.Context(), caller(Deploy), webFileWith("tier: preferred,", dataStorage))
	wantError(t, err, "needs 1GB of disk")

	s.config.CanReserve = false
	_, err = s.Create(t.Context(), caller(Deploy), webFileWith("", dataStorage))
	wantError(t, err, "--role NAME")
	_, err = s.CheckCreate(caller(Deploy).Principal, webFileWith("", dataStorage))
	wantError(t, err, "--role NAME")
}

func TestVolumesAreListedAndRemoved(t *testing.T) {
	s := newStorageService(t)
	adoptVolume(t, s, "v1", 0)
	adoptVolume(t, s, "v2", 7)
	if _, err := s.Create(t.Context(), caller(Deploy), webFileWith("", dataStorage)); err != nil {
		t.Fatal(err)
	}
	wantStates := func(want string) {
		t.Helper()
		list, err := s.Volumes(caller(Read).Principal, "")
		got := ""
		for _, v := range list.Volumes {
			got += v.ID + ":" + v.State + " "
		}
		if err != nil || got != want {
			t.Errorf("Volumes() = %q, %v; want %q", got, err, want)
		}
	}
	wantStates("v1:attached v2:unused ")
	drains, err := s.Drain(t.Context(), caller(Admin), v1.Maintenance{Hosts: []string{"h1"}})
	if err != nil || strings.Join(drains.Drains[0].Down, " ") != string(webKey)+"/0" {
		t.Errorf("Drain() = %+v, %v; want instance 0 to stay down", drains, err)
	}
	_, err = s.RemoveVolume(t.Context(), caller(Deploy), "v1", false)
	wantError(t, err, "dewar job stop")
	if _, err := s.RemoveVolume(t.Context(), caller(Deploy), "v2", false); err != nil {
		t.Fatal(err)
	}
	if _, err := s.RemoveVolume(t.Context(), caller(Deploy), "v1", true); err != nil {
		t.Fatal(err)
	}
	wantStates("v2:deleting ")
}

func TestRestoreRequiresConfirmation(t *testing.T) {
	s := newStorageService(t)
	_, err := s.ConfirmVolumes(t.Context(), caller(Admin), v1.VolumeConfirmation{All: true})
	wantError(t, err, "no confirmation is required")
	var backup bytes.Buffer
	if err := s.Backup(caller(Admin).Principal, &backup); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Restore(t.Context(), caller(Admin).Principal, &backup); err != nil {
		t.Fatal(err)
	}
	<-s.store.Leading()
	done, err := s.Create(t.Context(), caller(Deploy), webFileWith("", dataStorage))
	if err != nil || !strings.Contains(done.Warning, "dewar volume create") {
		t.Errorf("Create() = %+v, %v; want a warning about the confirmation", done, err)
	}
	_, err = s.ConfirmVolumes(t.Context(), caller(Admin), v1.VolumeConfirmation{})
	wantError(t, err, "specify either a job")
	if _, err := s.ConfirmVolumes(t.Context(), caller(Deploy), v1.VolumeConfirmation{All: true}); !isDenied(err) {
		t.Errorf("confirming all jobs with the deploy role: got %v, want permission denied", err)
	}
	if _, err := s.ConfirmVolumes(t.Context(), caller(Admin), v1.VolumeConfirmation{All: true}); err != nil {
		t.Fatal(err)
	}
	if list, err := s.Volumes(caller(Read).Principal, ""); err != nil || list.Restored {
		t.Errorf("Volumes() = %+v, %v; want no mark of a restore", list, err)
	}
}

func TestHostVolumesCauseWarning(t *testing.T) {
	s := newStorageService(t)
	done, err := s.Create(t.Context(), caller(Admin), webFileWith("", "isolation: {volumes: [{source: /srv/data, target: /data}]}"))
	if err != nil || !strings.Contains(done.Warning, "prefers its previous host") {
		t.Errorf("Create() = %+v, %v; want a warning", done, err)
	}
}
