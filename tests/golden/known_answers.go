// Prints the answers in crypto/crypto_check.c and object/pack_check.c. All of these packages are
// written in Go or its assembler, and share no code with the libraries that Godwit uses.
// No build or test needs this program. To run it, copy it into an empty folder:
//
//	go mod init answers && go mod tidy && go run .
package main

import (
	"bytes"
	"compress/gzip"
	"crypto/aes"
	"crypto/cipher"
	"crypto/ecdh"
	"crypto/hmac"
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"fmt"
	"hash"
	"hash/crc32"
	"hash/crc64"

	"github.com/cespare/xxhash/v2"
	"github.com/klauspost/compress/zstd"
	"github.com/zeebo/xxh3"
	"golang.org/x/crypto/argon2"
	"golang.org/x/crypto/chacha20poly1305"
	"golang.org/x/crypto/scrypt"
)

var lengths = []int{13, 333, 16717}

const packedTextBytes = 600

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// noise and text are known_answer_noise and known_answer_text of base/known_answer.h.
func noise(count int) []byte {
	out, state := make([]byte, count), uint32(1)
	for i := range out {
		state = state*1664525 + 1013904223
		out[i] = byte(state >> 24)
	}
	return out
}

func text(count int) []byte {
	out := noise(count)
	for i := range out {
		if i%64 >= 40 {
			out[i] = out[i-37]
		} else {
			out[i] = 'a' + (out[i] & (out[i] >> 4))
		}
	}
	return out
}

func by(h hash.Hash) func([]byte) []byte {
	return func(p []byte) []byte {
		h.Reset()
		h.Write(p)
		return h.Sum(nil)
	}
}

func show(name string, answer func(length int) []byte) {
	for _, length := range lengths {
		fmt.Printf("%s/%d %x\n", name, length, answer(length))
	}
}

func digests(in []byte) {
	for _, each := range []struct {
		name string
		of   func([]byte) []byte
	}{
		{"MD5", by(md5.New())}, {"SHA1", by(sha1.New())}, {"SHA256", by(sha256.New())}, {"SHA512", by(sha512.New())},
		{"XXHASH64", by(xxhash.New())}, {"XXHASH3", by(xxh3.New())},
		{"XXHASH128", func(p []byte) []byte { sum := xxh3.Hash128(p).Bytes(); return sum[:] }},
		{"CRC32", by(crc32.NewIEEE())}, {"CRC32C", by(crc32.New(crc32.MakeTable(crc32.Castagnoli)))},
		{"CRC64NVME", by(crc64.New(crc64.MakeTable(0x9a6c9329ac4bc9b5)))},
	} {
		show(each.name, func(length int) []byte { return each.of(in[:length]) })
	}
	var lanes []byte
	for i := range 16 {
		lanes = append(lanes, by(md5.New())(in[i:i+lengths[1]+64*i])...)
	}
	fmt.Printf("lanes %x\n", sha256.Sum256(lanes))
	fmt.Printf("HMAC %x\n", by(hmac.New(sha256.New, in[:32]))(in[:lengths[0]]))
	fmt.Printf("scrypt %x\n", must(scrypt.Key(in[:32], in[32:48], 16, 8, 1, 32)))
	fmt.Printf("Argon2id %x\n", argon2.IDKey(in[:32], in[32:48], 1, 32, 4, 32))
}

func ciphers(in []byte) {
	key, nonce, associated := in[:32], in[32:44], in[44:44+lengths[0]]
	sealed := func(aead cipher.AEAD) func(int) []byte {
		return func(length int) []byte { return by(sha256.New())(aead.Seal(nil, nonce, in[:length], associated)) }
	}
	show("GCM", sealed(must(cipher.NewGCM(must(aes.NewCipher(key))))))
	show("CHACHA", sealed(must(chacha20poly1305.New(key))))
	own, other := must(ecdh.X25519().NewPrivateKey(in[:32])), must(ecdh.X25519().NewPublicKey(in[32:64]))
	fmt.Printf("public %x\nshared %x\n", own.PublicKey().Bytes(), must(own.ECDH(other)))
}

func compressors(in []byte) {
	var member bytes.Buffer
	writer := must(gzip.NewWriterLevel(&member, gzip.BestCompression))
	writer.Write(in)
	writer.Close()
	fmt.Printf("gzip %x\n", member.Bytes())
	fmt.Printf("zstd %x\n", must(zstd.NewWriter(nil, zstd.WithSingleSegment(true))).EncodeAll(in, nil))
}

func main() {
	digests(noise(lengths[2]))
	ciphers(noise(lengths[2]))
	compressors(text(packedTextBytes))
}
