# The libraries of the static agent, small, from Debian's sources: musl, mbedtls
# as packaging/edge/mbedtls_config.h wants it, zstd and zlib. `make edge-static` calls
# this with HOST, as in HOST-gcc, and OUT, a folder that gets include/, lib/ and
# bin/musl-gcc, a compiler that takes these instead of the system's. Its programs are
# static, and yet the kernel loads them at a random address.
SRC := build-static-src
MAKEOVERRIDES := # ARCH= and CFLAGS= are not musl's
HARDEN := $(shell packaging/hardening.sh $(HOST)-gcc)
CFLAGS := -O2 -ffunction-sections -fdata-sections -fomit-frame-pointer \
          -fno-asynchronous-unwind-tables -fno-unwind-tables $(HARDEN) -w
# Only the arithmetic must be fast; the rest of mbedtls runs once for each connection.
ARITHMETIC := aes% gcm chacha% poly1305 sha% md5 bignum% ecp% constant_time
FLAGS_mbedtls = -I$(SRC)/mbedtls/library $(if $(filter $(ARITHMETIC),$(notdir $*)),,-Os)
# Without inlining a third of the size, and no slower at level 1.
FLAGS_libzstd := -DZSTD_LEGACY_SUPPORT=0 -DZSTD_DISABLE_ASM -DDYNAMIC_BMI2=0 \
                 -DHUF_FORCE_DECOMPRESS_X1 -DZSTD_NO_INLINE \
                 -DZSTD_FORCE_DECOMPRESS_SEQUENCES_SHORT
# Level 1 uses only the strategy "fast".
FLAGS_libzstd += $(patsubst %,-DZSTD_EXCLUDE_%_BLOCK_COMPRESSOR, \
                   DFAST GREEDY LAZY LAZY2 BTLAZY2 BTOPT BTULTRA)

objs = $(patsubst $(SRC)/%.c,$(OUT)/%.o,$(wildcard $(SRC)/$(1)))
MBEDTLS := $(call objs,mbedtls/library/*.c)
ZSTD := $(call objs,libzstd/lib/common/*.c) $(call objs,libzstd/lib/*compress/*.c)
ZLIB := $(foreach f,inflate inftrees inffast deflate trees adler32 crc32 zutil,$(OUT)/zlib/$(f).o)

.PHONY: libs
libs: $(OUT)/lib/libmbedtls.a $(OUT)/lib/libzstd.a $(OUT)/lib/libz.a
	@:

# musl starts before there is a stack to protect, and knows which of its files must do
# without that. It gets no other option, because those it would apply to all.
$(OUT)/bin/musl-gcc: $(SRC)/musl/debian/changelog packaging/edge/libs.mk packaging/hardening.sh
	@echo "  MUSL  $(OUT)"
	@rm -rf $(OUT)/musl
	@mkdir -p $(OUT)/musl
	$(Q)cd $(OUT)/musl && $(abspath $(SRC))/musl/configure --disable-shared \
	    --enable-wrapper=gcc --prefix=$(abspath $(OUT)) --target=$(HOST) \
	    CC=$(HOST)-gcc CFLAGS="-w -fPIE -fstack-protector-strong" >configure.log
	$(Q)$(MAKE) -C $(OUT)/musl install >$(OUT)/musl/make.log
	$(Q)sed -i -e 's|/Scrt1\.o|/rcrt1.o|' \
	    -e 's|^-dynamic-linker [^ ]*|-static -pie --no-dynamic-linker -z text|' \
	    $(OUT)/lib/musl-gcc.specs
	@# In C23 this line of musl 1.2.3 contradicts the one in libgen.h.
	$(Q)sed -i '/^char \*basename();/d' $(OUT)/include/string.h
	@touch $@

# The headers go where that compiler looks, with our configuration among them.
HEADERS := $(OUT)/include/mbedtls/mbedtls_config.h
$(HEADERS): packaging/edge/mbedtls_config.h packaging/edge/libs.mk $(OUT)/bin/musl-gcc \
            $(SRC)/mbedtls/debian/changelog $(SRC)/libzstd/debian/changelog $(SRC)/zlib/debian/changelog
	$(Q)rm -rf $(OUT)/include/mbedtls $(OUT)/include/psa
	$(Q)cp -r $(SRC)/mbedtls/include/*/ $(SRC)/libzstd/lib/zstd*.h $(OUT)/include
	$(Q)cp $(SRC)/zlib/zlib.h $(SRC)/zlib/zconf.h $(OUT)/include
	$(Q)cp $< $@

$(OUT)/%.o: $(SRC)/%.c $(HEADERS)
	@mkdir -p $(@D)
	@echo "  CC    $<"
	$(Q)$(OUT)/bin/musl-gcc $(CFLAGS) $(FLAGS_$(firstword $(subst /, ,$*))) -c -o $@ $<

$(OUT)/lib/libmbedtls.a: $(MBEDTLS)
$(OUT)/lib/libzstd.a: $(ZSTD)
$(OUT)/lib/libz.a: $(ZLIB)
$(OUT)/lib/lib%.a:
	@# What was built with the old one goes, too.
	@rm -rf $@ $(OUT)/obj
	$(Q)ar rcs $@ $^
