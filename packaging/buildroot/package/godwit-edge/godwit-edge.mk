# Builds the agent from this source tree, with Buildroot's mbedtls, zlib and zstd.
# The toolchain must have C23, so GCC 14.2 or later.

GODWIT_EDGE_SITE = $(BR2_EXTERNAL_GODWIT_PATH)/../..
GODWIT_EDGE_SITE_METHOD = local
GODWIT_EDGE_OVERRIDE_SRCDIR_RSYNC_EXCLUSIONS = --exclude '/build*' --exclude /data
GODWIT_EDGE_DEPENDENCIES = mbedtls zlib zstd

# The flags go into the environment, because the Makefile appends to them.
define GODWIT_EDGE_BUILD_CMDS
	$(TARGET_CONFIGURE_OPTS) $(MAKE) -C $(@D) ARCH=target B=build build/godwit-edge
endef

define GODWIT_EDGE_INSTALL_TARGET_CMDS
	$(INSTALL) -D -m 755 $(@D)/build/godwit-edge $(TARGET_DIR)/usr/bin/godwit-edge
	$(INSTALL) -D -m 644 $(@D)/packaging/etc/godwit-edge.conf \
		$(TARGET_DIR)/etc/godwit/edge.conf
endef

define GODWIT_EDGE_INSTALL_INIT_SYSTEMD
	$(INSTALL) -D -m 644 $(@D)/packaging/systemd/godwit-edge.service \
		$(TARGET_DIR)/usr/lib/systemd/system/godwit-edge.service
endef

define GODWIT_EDGE_INSTALL_INIT_SYSV
	$(INSTALL) -D -m 755 $(GODWIT_EDGE_PKGDIR)/S95godwit-edge \
		$(TARGET_DIR)/etc/init.d/S95godwit-edge
endef

define GODWIT_EDGE_USERS
	godwit-edge -1 godwit-edge -1 * /var/lib/godwit-edge - - Godwit agent
endef

$(eval $(generic-package))
