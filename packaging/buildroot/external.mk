# In Buildroot: make BR2_EXTERNAL=/path/to/godwit/packaging/buildroot menuconfig
include $(BR2_EXTERNAL_GODWIT_PATH)/package/godwit-edge/godwit-edge.mk
