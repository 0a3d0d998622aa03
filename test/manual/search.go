package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

const (
	headingWeight = 3
	lengthWeight  = 0.5 // BM25 calls it b.
)

// indexScript returns index.js, which has the sections and the postings that search.js ranks.
func indexScript(sections []found) ([]byte, error) {
	index, err := json.Marshal(sections)
	if err != nil {
		return nil, err
	}
	lists, err := json.Marshal(postings(sections))
	if err != nil {
		return nil, err
	}
	return fmt.Appendf(nil, "const index = %s;\nconst postings = new Map(%s);\n", index, lists), nil
}

// postings returns each word with a list of "SECTION:WEIGHT". The list is one string, so that a
// page decodes it only for the words of a search.
func postings(sections []found) (all [][2]string) {
	total := 0
	for _, s := range sections {
		total += len(s.Text)
	}
	average := float64(total) / float64(len(sections))
	lists := map[string][]string{}
	for i, s := range sections {
		weights := map[string]float64{}
		count := func(text string, weight float64) {
			for _, word := range searchWords(text) {
				weights[word] += weight
			}
		}
		count(s.Title, headingWeight)
		count(s.In, 1)
		count(s.Text, 1/(1-lengthWeight+lengthWeight*float64(len(s.Text))/average))
		for word, weight := range weights {
			lists[word] = append(lists[word], fmt.Sprintf("%d:%.3g", i, weight))
		}
	}
	for _, word := range slices.Sorted(maps.Keys(lists)) {
		all = append(all, [2]string{word, strings.Join(lists[word], " ")})
	}
	return all
}

var compoundWord = regexp.MustCompile(`[\pL\d]+(?:[_-][\pL\d]+)*`)

// searchWords must split a text as wordsOf in search.js splits a question. test/web compares them.
func searchWords(text string) (all []string) {
	for _, name := range compoundWord.FindAllString(strings.ToLower(text), -1) {
		all = append(all, stem(name))
		if parts := strings.FieldsFunc(name, func(r rune) bool { return r == '_' || r == '-' }); len(parts) > 1 {
			for _, part := range parts {
				all = append(all, stem(part))
			}
		}
	}
	return all
}

// stem makes "drain", "drains", "drained" and "draining" the same word. It leaves three letters.
func stem(word string) string {
	cut := func(endings ...string) {
		for _, ending := range endings {
			if rest, has := strings.CutSuffix(word, ending); has && utf8.RuneCountInString(rest) >= 3 {
				word = rest
				return
			}
		}
	}
	if !strings.HasSuffix(word, "ss") {
		cut("s")
	}
	cut("ing", "ed", "e")
	return word
}
