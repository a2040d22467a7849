package fsm

import (
	"maps"

	"raftkv/kv"
	"raftkv/kv/redis/resp"
	"raftkv/shard/agreed"
)

// ChangeSetting returns the command that stores a setting in group 0. An empty value removes the setting.
func ChangeSetting(name, value string) []byte {
	return resp.AppendCommand(nil, adminSetting, name, value)
}

// changeSetting applies the command of ChangeSetting.
func (s *state) changeSetting(name, value string) kv.Reply {
	if len(name) > agreed.MaxSettingBytes || len(value) > agreed.MaxSettingBytes || len(s.settings) >= agreed.MaxSettings && s.settings[name] == "" && value != "" {
		return kv.ErrorReply("ERR there is no room for such a setting")
	}
	next := maps.Clone(s.settings) // copy-on-write: readers take no lock
	if next == nil {
		next = make(map[string]string)
	}
	if next[name] = value; value == "" {
		delete(next, name)
	}
	s.settings = next
	return kv.OK
}

// Settings returns the settings that group 0 stores. It takes no lock. The map is read-only, and each change yields a
// new pointer.
func (f *FSM) Settings() *map[string]string { return f.settings.Load() }

// publishSettings must be called with mu held.
func (f *FSM) publishSettings() {
	settings := f.state.settings
	f.settings.Store(&settings)
}
