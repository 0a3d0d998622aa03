package notice

import (
	"regexp"
	"strings"
	"unicode"
)

// MaxText is the length of a webhook's texts in bytes. PagerDuty has the lowest limit of the
// receivers in the manual, 1,024 characters. The rest is left for a template's own words.
const MaxText = 1000

var (
	angled  = regexp.MustCompile(`<([^<>]*)>`)
	mention = regexp.MustCompile(`(^|[^A-Za-z0-9])@+`)
	links   = strings.NewReplacer("<", "‹", "](", "] (")
)

// Plain returns a text as one line that fits every receiver, and in which no chat finds a mention
// or a link with a hidden target. Parts of a text come from servers and clients.
//
// Chats have no common escape: Slack decodes &lt;, and Telegram shows it. A URL does not reveal
// the kind of its receiver either. So similar characters replace those that have a meaning.
func Plain(text string) string {
	text = links.Replace(angled.ReplaceAllString(OneLine(text), "‹$1›"))
	return shorten(mention.ReplaceAllString(text, "$1(at)"), MaxText)
}

// OneLine replaces each run of white space and invisible characters by one space.
func OneLine(text string) string {
	invisible := func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) }
	return strings.Join(strings.FieldsFunc(strings.ToValidUTF8(text, "?"), invisible), " ")
}

// shorten removes the middle, because a message begins with the problem and ends with the remedy.
func shorten(text string, limit int) string {
	const gap = " … "
	if len(text) <= limit {
		return text
	}
	tail := limit / 3
	return strings.ToValidUTF8(text[:limit-tail-len(gap)]+gap+text[len(text)-tail:], "")
}
