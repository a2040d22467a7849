package rdb

// Codes for the fields of a value that is skipped.
const (
	aString = 's'
	aLength = 'l'
)

const (
	moduleValue = 7
	sparseArray = 28 // Redis 8.8
)

// value reads a value of a type: that of a string, and nothing of others.
func (f *file) value(kind byte) (name string, value []byte) {
	switch {
	case kind == typeString:
		return "string", f.string()
	case f.valkey && kind > valkeyHash:
		f.unknown("a value of type %d", kind)
		return "", nil
	case kind == moduleValue:
		f.length()
		f.skipModule()
		return "value of a module", nil
	case kind == sparseArray:
		f.skipArray()
		return "array", nil
	}
	f.unknown("a value of type %d", kind)
	return "", nil
}

// skipMetadata skips a record of opKeyMeta or opSlotImport.
func (f *file) skipMetadata(other func(what string)) {
	if f.valkey {
		f.string()
		f.skipRepeated("ll")
		other("slots that were on their way to the node")
		return
	}
	for n := f.length(); n > 0 && f.err == nil; n-- {
		f.bytes(4)
		f.skipModule()
	}
	other("data of modules beside a key")
}

// skip skips one field for each code in parts.
func (f *file) skip(parts string) {
	for _, part := range parts {
		switch part {
		case aString:
			f.string()
		case aLength:
			f.length()
		}
	}
}

// skipRepeated reads a count, and skips parts that many times.
func (f *file) skipRepeated(parts string) {
	for n := f.length(); n > 0 && f.err == nil; n-- {
		f.skip(parts)
	}
}

// skipArray skips a sparse array: its insert position, if any, and its elements, each with an index and a type.
func (f *file) skipArray() {
	n := f.length()
	if f.length() == 1 {
		f.length()
	}
	for ; n > 0 && f.err == nil; n-- {
		f.length()
		switch kind := f.length(); kind {
		case 0, 3:
			f.string()
		case 1, 2:
			f.bytes(8)
		default:
			f.unknown("an element of kind %d", kind)
		}
	}
}

// skipModule skips the data of a module: a sequence of values, each preceded by its type.
func (f *file) skipModule() {
	for f.err == nil {
		switch f.length() {
		case 0:
			return
		case 1, 2:
			f.length()
		case 3:
			f.bytes(4)
		case 4:
			f.bytes(8)
		case 5:
			f.string()
		default:
			f.fail("invalid module data")
		}
	}
}
