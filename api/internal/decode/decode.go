// Package decode reads the JSON documents that nodes answer with.
package decode

import (
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"io"
)

// Nodes write with encoding/json, so a document is read by that package's rules. Only its way of
// reporting errors is left out, because it scans the whole text once more before it decodes.
var options = jsonv2.JoinOptions(json.DefaultOptionsV1(), json.ReportErrorsWithLegacySemantics(false))

// Document reads r to its end, and stores its one document in the value that doc points to.
func Document(r io.Reader, doc any) error {
	text, err := io.ReadAll(r) // The decoder would put its own name before an error of the network.
	if err != nil {
		return err
	}
	return jsonv2.Unmarshal(text, doc, options)
}
