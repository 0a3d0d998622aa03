package coding

// Text is how content types come: as they were parsed, or as they stand in a table.
type Text interface{ ~string | ~[]byte }

// Gains says that bodies of that type become smaller by a coding. Pictures, films and archives have been made small already.
func Gains[T Text](contentType T) bool {
	kind := Kind(contentType)
	if Within(kind, "text/*") {
		return !equalFold(kind, "text/event-stream") // Flushing each small event saves little.
	}
	for _, suffix := range [...]string{"+json", "+xml"} {
		if len(kind) > len(suffix) && equalFold(kind[len(kind)-len(suffix):], suffix) {
			return true
		}
	}
	for _, t := range gaining {
		if equalFold(kind, t) {
			return true
		}
	}
	return false
}

// gaining are types of which that cannot be told by their form.
var gaining = []string{
	"application/json", "application/javascript", "application/x-javascript", "application/xml", "application/wasm", "application/yaml",
	"application/x-ndjson", "application/vnd.ms-fontobject", "application/rtf", "application/postscript", "application/sql",
	"font/ttf", "font/otf", "image/bmp", "image/vnd.microsoft.icon", "image/x-icon", "model/gltf-binary",
}

var assets = [...]string{
	"text/javascript", "text/css", "application/javascript", "application/x-javascript",
	"application/wasm", "font/*", "image/*",
}

// IsAsset reports whether a type is that of a script, a style sheet, a font or a picture. These are
// seldom made for one client.
func IsAsset[T Text](contentType T) bool {
	kind := Kind(contentType)
	for _, t := range assets {
		if Within(kind, t) {
			return true
		}
	}
	return false
}

// Kind is a content type without its parameters.
func Kind[T Text](contentType T) T {
	end := 0
	for end < len(contentType) && contentType[end] != ';' {
		end++
	}
	for end > 0 && contentType[end-1] == ' ' {
		end--
	}
	return contentType[:end]
}

// Within says that a type without parameters is the one of that name, in lower case, or one of those that "text/*" stands for.
func Within[T Text](kind T, name string) bool {
	if n := len(name) - 1; n > 0 && name[n] == '*' {
		return len(kind) > n && equalFold(kind[:n], name[:n])
	}
	return equalFold(kind, name)
}
