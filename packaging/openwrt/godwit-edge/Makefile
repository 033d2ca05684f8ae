# An OpenWrt package of the static agent, for x86_64, aarch64 and ARMv7 with a
# floating-point unit. Run `make edge-static ARCH=...` first, then in OpenWrt's SDK:
#
#     echo "src-link godwit /path/to/godwit/packaging/openwrt" >>feeds.conf
#     scripts/feeds update godwit && scripts/feeds install godwit-edge
#     make defconfig package/godwit-edge/compile
include $(TOPDIR)/rules.mk

GODWIT := $(realpath $(dir $(realpath Makefile))../../..)
GODWIT_ARCH := $(if $(filter aarch64,$(ARCH)),arm64,$(if $(filter arm,$(ARCH)),armhf,$(ARCH)))

PKG_NAME := godwit-edge
PKG_VERSION := $(shell sed -n 's/^VERSION := //p' $(GODWIT)/Makefile)
PKG_RELEASE := 1

include $(INCLUDE_DIR)/package.mk

define Package/godwit-edge
  SECTION := net
  CATEGORY := Network
  TITLE := Agent of a Godwit object store
  DEPENDS := @(x86_64||aarch64||(arm_v7&&HAS_FPU))
endef

define Package/godwit-edge/description
  Accepts objects from local programs, encrypts them, keeps them through power
  cuts, and delivers each exactly once to a Godwit cluster.
endef

define Package/godwit-edge/conffiles
/etc/godwit/edge.conf
endef

define Build/Compile
	$(CP) $(GODWIT)/build-static-$(GODWIT_ARCH)/godwit-edge $(PKG_BUILD_DIR)/
endef

# OpenWrt keeps /var in memory, where objects would not survive a power cut. The
# list in keep.d carries the device's identity and objects over a sysupgrade.
define Package/godwit-edge/install
	$(INSTALL_DIR) $(1)/usr/bin $(1)/etc/init.d $(1)/etc/godwit $(1)/lib/upgrade/keep.d
	$(INSTALL_BIN) $(PKG_BUILD_DIR)/godwit-edge $(1)/usr/bin/
	$(INSTALL_BIN) $(GODWIT)/packaging/openwrt/godwit-edge.init $(1)/etc/init.d/godwit-edge
	$(INSTALL_CONF) $(GODWIT)/packaging/openwrt/edge.conf $(1)/etc/godwit/
	$(INSTALL_DIR) $(1)/usr/share/sbom
	$(CP) $(GODWIT)/build-static-$(GODWIT_ARCH)/sbom.spdx.json $(1)/usr/share/sbom/godwit-edge.spdx.json
	echo /srv/godwit-edge/ >$(1)/lib/upgrade/keep.d/godwit-edge
endef

$(eval $(call BuildPackage,godwit-edge))
