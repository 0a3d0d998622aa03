package settings

import "github.com/skeinlb/skein/internal/config"

var FilesSettings = Table[config.Files]{
	{
		Word:  "precompressed",
		Value: plainField(booleans(), func(f *config.Files) *bool { return &f.Precompressed }),
		Help: "Sends a `.br`, `.zst` or `.gz` copy of the file to clients that accept it, unless " +
			"the copy is more than 2 s older. If only copies exist, other clients get 406.",
	},
	{
		Word:  "autoindex",
		Value: plainField(booleans(), func(f *config.Files) *bool { return &f.Autoindex }),
		Help:  "Lists up to 5000 readable files of a directory that has no index file.",
	},
	{
		Word:  "dot_files",
		Value: plainField(booleans(), func(f *config.Files) *bool { return &f.DotFiles }),
		Help:  "Also serves files whose names begin with a dot.",
	},
	{
		Word:  "group_readable",
		Value: plainField(booleans(), func(f *config.Files) *bool { return &f.GroupReadable }),
		Help:  "Also serves files that [only their group may read](#files-with-mode-640).",
	},
}

var FastCGISettings = Table[config.FastCGI]{
	{
		Word:  "scripts",
		Value: plainField(negated(), func(f *config.FastCGI) *bool { return &f.NoScripts }),
		Help:  "Set `false` for [an application without script files](#fastcgi-without-scripts).",
	},
	{
		Word:  "resolve_root",
		Value: plainField(booleans(), func(f *config.FastCGI) *bool { return &f.ResolveRoot }),
		Help: "Resolves symbolic links in `root` for each request (nginx: `$realpath_root`). Set " +
			"it if you deploy by switching a link, because PHP caches paths.",
	},
	{
		Word:  "path_info",
		Value: plainField(negated(), func(f *config.FastCGI) *bool { return &f.NoPathInfo }),
		Help:  "With `false`, a script runs only if the path ends with its name.",
	},
	{
		Word:  "fallback",
		Value: plainField(negated(), func(f *config.FastCGI) *bool { return &f.NoFallback }),
		Help: "With `false`, a path without a script gets 404. The front controller then gets " +
			"only the requests that a `files` block with `programs` passes on.",
	},
}
