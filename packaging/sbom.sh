#!/bin/sh
# Print a software bill of materials in SPDX 2.3 JSON, for the package or image NAME.
#
# usage: sbom.sh NAME VERSION static COMPILER SOURCE...  links these Debian sources
#        sbom.sh NAME VERSION depends LIST               needs what this Depends field names
#        sbom.sh NAME VERSION installed                  contains this system's packages
#
# SOURCE_DATE_EPOCH sets its date. It needs only dpkg and awk, which every image has.
set -eu
name=$1 version=$2 kind=$3
shift 3

# Each of these three prints lines of RELATION PACKAGE [VERSION ARCH [SOURCE-PACKAGE]].
static() {
    libgcc=$(dpkg-query --search "$(realpath "$("$1" -print-libgcc-file-name)")")
    describe STATIC_LINK "${libgcc%%: *}"
    shift
    for source; do
        sed -n '1s/^\([^ ]*\) (\([^)]*\)).*/STATIC_LINK \1 \2 source/p' "$source/debian/changelog"
    done
}

depends() {
    echo "$1" | tr ',|' '\n' | awk 'NF && !seen[$1]++ { print "DEPENDS_ON", $1 }'
}

installed() {
    describe CONTAINS
}

describe() {
    dpkg-query --show --showformat "\${db:Status-Status} $1 \${Package} \${Version} \${Architecture} \${source:Package}\n" \
        ${2:+"$2"} | sed -n 's/^installed //p'
}

case $kind in
static | depends | installed) parts=$("$kind" "$@") ;;
*) echo "sbom.sh: $kind: must be static, depends or installed" >&2 && exit 1 ;;
esac
created=$(date -u -d "@${SOURCE_DATE_EPOCH:-$(date +%s)}" +%Y-%m-%dT%H:%M:%SZ)
unique=$(echo "$created $parts" | sha256sum | cut -c 1-32)

# Debian's names and versions have no character that JSON would have to escape.
echo "$parts" | awk -v name="$name" -v version="$version" -v created="$created" -v unique="$unique" '
function member(key, value) { return "\"" key "\": \"" value "\"" }
function package(id, called, release) {
    return "  {" member("SPDXID", id) ", " member("name", called) ", " \
        (release == "" ? "" : member("versionInfo", release) ", ") \
        member("downloadLocation", "NOASSERTION") ", \"filesAnalyzed\": false"
}
function relation(from, type, to) {
    return "  {" member("spdxElementId", from) ", " member("relationshipType", type) ", " \
        member("relatedSpdxElement", to) "}"
}
BEGIN {
    packages = package("SPDXRef-Godwit", name, version) "}"
    relations = relation("SPDXRef-DOCUMENT", "DESCRIBES", "SPDXRef-Godwit")
}
NF {
    url = "pkg:deb/debian/" $2 (NF > 2 ? "@" $3 "?arch=" $4 : "") (NF > 4 ? "&upstream=" $5 : "")
    gsub(/\+/, "%2B", url)
    packages = packages ",\n" package("SPDXRef-" NR, $2, $3) ", " member("supplier", "Organization: Debian") \
        ", \"externalRefs\": [{" member("referenceCategory", "PACKAGE-MANAGER") ", " \
        member("referenceType", "purl") ", " member("referenceLocator", url) "}]}"
    relations = relations ",\n" relation("SPDXRef-Godwit", $1, "SPDXRef-" NR)
}
END {
    print "{" member("spdxVersion", "SPDX-2.3") ", " member("dataLicense", "CC0-1.0") ", " \
        member("SPDXID", "SPDXRef-DOCUMENT") ", " member("name", name "-" version) ","
    print " " member("documentNamespace", "https://spdx.org/spdxdocs/" name "-" version "-" unique) ","
    print " \"creationInfo\": {" member("created", created) ", \"creators\": [\"Tool: godwit-" version "\"]},"
    print " \"packages\": [\n" packages "],\n \"relationships\": [\n" relations "]}"
}'
