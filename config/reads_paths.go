package config

import "slices"

// PathStep is one thing that the servers of a backend do to a path before they look it up.
type PathStep string

// The words of reads_paths.
const (
	PathAsSent            PathStep = "as_sent" // They do nothing. It stands alone.
	PathDecode            PathStep = "decode"  // They decode all but slashes and backslashes.
	PathDecodeSlashes     PathStep = "decode_slashes"
	PathDecodeBackslashes PathStep = "decode_backslashes" // They take "%5C" for a slash.
	PathDropParameters    PathStep = "drop_parameters"
	PathMergeSlashes      PathStep = "merge_slashes"
	PathResolveDots       PathStep = "resolve_dots"
	PathRunScripts        PathStep = "run_scripts"
	PathIgnoreFinalSlash  PathStep = "ignore_final_slash"
)

var pathSteps = []string{
	string(PathAsSent), string(PathDecode), string(PathDecodeSlashes), string(PathDecodeBackslashes),
	string(PathDropParameters), string(PathMergeSlashes), string(PathResolveDots),
	string(PathRunScripts), string(PathIgnoreFinalSlash),
}

// readsPaths reads how the servers of be interpret paths.
func (p *parser) readsPaths(b *body, be *Backend) (steps []PathStep) {
	e := b.attr("reads_paths")
	if e == nil {
		return nil
	}
	if be.FastCGI != nil {
		p.errorf(e.Range(), "delete it", "%s uses FastCGI, so skein finds the script for a path itself", b.what)
		return nil
	}
	words := p.strs(e, `"reads_paths"`)
	for _, t := range words {
		step := PathStep(t.string)
		switch {
		case !slices.Contains(pathSteps, t.string):
			p.errorf(t.rng, didYouMean(t.string, pathSteps, "the steps are"), "unknown step %q", t.string)
		case step == PathAsSent && len(words) > 1:
			p.errorf(t.rng, "delete it", "%q means no step, so it must stand alone", t.string)
		}
		steps = append(steps, step)
	}
	return steps
}
