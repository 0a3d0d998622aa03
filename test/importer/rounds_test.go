//go:build e2e && !long

package importer_test

const usualRounds = 5
