package accesslog

import (
	"encoding/binary"
	"math/bits"
	"strconv"
)

// appendNumber is strconv.AppendInt without loops and calls for up to eight digits. A line has up
// to twenty numbers, which would otherwise take much of its time.
func appendNumber(b []byte, n int64) []byte {
	x := uint64(n)
	if x < 10 {
		return append(b, '0'+byte(x))
	}
	if x >= 1e8 {
		return strconv.AppendInt(b, n, 10)
	}
	// Each step splits every part of x in two, with the leading digits in the lower bytes. The
	// products and shifts divide by 100 and by 10, exactly for parts below 10,000 and 100.
	x = x/1e4 | x%1e4<<32
	hundreds := x * 5243 >> 19 & 0x0000007f_0000007f
	x = hundreds | (x-hundreds*100)<<16
	tens := x * 103 >> 10 & 0x000f_000f_000f_000f
	x = tens | (x-tens*10)<<8
	zeros := bits.TrailingZeros64(x) / 8
	b = binary.LittleEndian.AppendUint64(b, (x|0x30303030_30303030)>>(8*zeros))
	return b[:len(b)-zeros]
}
