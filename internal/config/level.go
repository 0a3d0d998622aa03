package config

// LevelledWord is a word or form of the language that only nodes from some level on can read.
// state.Level lists the levels.
type LevelledWord struct {
	What  string
	Level int
}

// NeedsUpgrade returns the first word of the text that a cluster at the given level cannot read,
// and the level that this word needs. what is empty if the cluster can read the whole text.
func (c *Config) NeedsUpgrade(level int) (what string, needed int) {
	for _, w := range c.levelled {
		if w.Level > level {
			return w.What, w.Level
		}
	}
	return "", 0
}

// SetLevels stores what the parser has recorded.
func SetLevels(c *Config, words []LevelledWord) {
	c.levelled = words
}
