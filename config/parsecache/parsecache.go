// Package parsecache lets the parts of skein share their parses of a configuration. It stands beside
// package config, because that one keeps its names from release to release.
//
// It is not meant for other programs.
package parsecache

import "github.com/skeinlb/skein/config/internal/parse"

// Parses has the functions of package config that parse a cluster's configuration, for a caller that
// needs them for the same text again and again. Its results are shared, and must not be changed.
type Parses = parse.Parses
