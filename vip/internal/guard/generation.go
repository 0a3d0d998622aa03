package guard

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
)

// PairGeneration reads the generation at which a guard before 0.5.0 has last taken an address by
// itself, from its Pair.File; 0: it never did.
func PairGeneration(file string) (uint64, error) {
	b, err := os.ReadFile(file)
	if errors.Is(err, os.ErrNotExist) {
		return 0, nil
	}
	var stored struct {
		Generation uint64 `json:"generation"`
	}
	if err == nil {
		err = json.Unmarshal(b, &stored)
	}
	if err != nil {
		return 0, fmt.Errorf("read %s: %w", file, err)
	}
	return stored.Generation, nil
}
