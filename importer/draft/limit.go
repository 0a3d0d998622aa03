package draft

import (
	"slices"
	"strings"
)

// LimitKey writes what a `limit` knows clients by, of values that stand in texts; not ok: it knows none of them.
func LimitKey(values []string) (key string, ok bool) {
	var parts []string
	for _, v := range values {
		if strings.EqualFold(v, `header["host"]`) {
			v = "host"
		}
		if !slices.Contains([]string{"client", "host", "path", "uri", "method"}, v) && !strings.HasPrefix(v, "header[") && !strings.HasPrefix(v, "cookie[") && !strings.HasPrefix(v, "query[") && !strings.HasPrefix(v, "map(") && !strings.HasPrefix(v, "raw(") {
			return "", false
		}
		if !slices.Contains(parts, v) {
			parts = append(parts, v)
		}
	}
	if len(parts) == 1 {
		return parts[0], true
	}
	return "[" + strings.Join(parts, ", ") + "]", len(parts) > 0 && len(parts) <= 4
}
