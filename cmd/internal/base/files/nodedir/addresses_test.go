package nodedir

import "testing"

func TestListenAddress(t *testing.T) {
	for address, want := range map[string]string{
		"127.0.0.1:7101":               "127.0.0.1:7101",
		"[2001:db8::1]:7100":           "[2001:db8::1]:7100",
		"localhost:7100":               "localhost:7100",
		"a.example.org:7100":           ":7100",
		"https://a.example.org:7200":   ":7200",
		"https://a.example.org":        ":443",
		"https://192.0.2.1:7200":       "192.0.2.1:7200",
		"https://[2001:db8::1]":        "[2001:db8::1]:443",
		"https://a.example.org/prefix": ":443",
	} {
		if got := ListenAddress(address); got != want {
			t.Errorf("ListenAddress(%q) = %q, want %q", address, got, want)
		}
	}
}

func TestRemoteIP(t *testing.T) {
	for address, want := range map[string]string{
		"127.0.0.1:7101":           "",
		"https://[::1]:7200":       "",
		"a.example.org:7100":       "",
		"https://a.example.org":    "",
		"192.0.2.1:7100":           "192.0.2.1",
		"https://192.0.2.1":        "192.0.2.1",
		"https://[2001:db8::1]":    "2001:db8::1",
		"https://[2001:db8::1]:80": "2001:db8::1",
	} {
		if got := RemoteIP(address); got != want {
			t.Errorf("RemoteIP(%q) = %q, want %q", address, got, want)
		}
	}
}

func TestFullName(t *testing.T) {
	for _, test := range []struct {
		names []string
		want  string
	}{
		{[]string{"a"}, ""},
		{[]string{"a", "localhost.localdomain.", "a.localdomain."}, ""},
		{[]string{"a", "A.example.org."}, "a.example.org"},
		{[]string{"a.example.org", "b.example.org"}, "a.example.org"},
		{[]string{"10.0.0.1"}, ""},
	} {
		if got := fullName(test.names); got != test.want {
			t.Errorf("fullName(%q) = %q, want %q", test.names, got, test.want)
		}
	}
}
