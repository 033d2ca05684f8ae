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
# Debian's testing and unstable have no number.
release=$(sed -n 's/^VERSION_ID="*\([0-9.]*\).*/\1/p' /etc/os-release)
release=${release:-unstable}

# Each of these three prints lines of RELEASE RELATION PACKAGE [VERSION ARCH SOURCE-PACKAGE SOURCE-VERSION].
static() {
    # shellcheck source=packaging/edge/suites.sh
    . "$(dirname "$0")/edge/suites.sh"
    libgcc=$(dpkg-query --search "$(realpath "$("$1" -print-libgcc-file-name)")")
    describe STATIC_LINK "${libgcc%%: *}"
    shift
    for source; do
        release=$(number_of "$(suite_of "${source##*/}")")
        sed -n '1s/^\([^ ]*\) (\([^)]*\)).*/'"$release"' STATIC_LINK \1 \2 source \1 \2/p' "$source/debian/changelog"
    done
}

depends() {
    echo "$1" | tr ',|' '\n' | awk -v release="$release" 'NF && !seen[$1]++ { print release, "DEPENDS_ON", $1 }'
}

installed() {
    describe CONTAINS
}

describe() {
    dpkg-query --show --showformat \
        "\${db:Status-Status} $release $1 \${Package} \${Version} \${Architecture} \${source:Package} \${source:Version}\n" \
        ${2:+"$2"} | sed -n 's/^installed //p'
}

case $kind in
static | depends | installed) parts=$("$kind" "$@") ;;
*) echo "sbom.sh: $kind: must be static, depends or installed" >&2 && exit 1 ;;
esac
created=$(date -u -d "@${SOURCE_DATE_EPOCH:-$(date +%s)}" +%Y-%m-%dT%H:%M:%SZ)
unique=$(echo "$created $parts" | sha256sum | cut -c 1-32)

# Scanners skip a package unless they know Debian's release. Grype takes it from the URLs, and Trivy from the
# package whose SPDXID begins with OperatingSystem. Debian files its advisories by source package.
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
    url = "pkg:deb/debian/" $3 (NF > 3 ? "@" $4 "?arch=" $5 "&" : "?") "distro=debian-" $1 (NF > 3 ? "&upstream=" $6 : "")
    newest = $1 > newest ? $1 : newest
    gsub(/\+/, "%2B", url)
    packages = packages ",\n" package("SPDXRef-" NR, $3, $4) ", " member("supplier", "Organization: Debian") \
        (NF > 3 ? ", " member("sourceInfo", "built package from: " $6 " " $7) : "") \
        ", \"externalRefs\": [{" member("referenceCategory", "PACKAGE-MANAGER") ", " \
        member("referenceType", "purl") ", " member("referenceLocator", url) "}]}"
    relations = relations ",\n" relation("SPDXRef-Godwit", $2, "SPDXRef-" NR)
}
END {
    packages = packages ",\n" package("SPDXRef-OperatingSystem", "debian", newest) ", " \
        member("primaryPackagePurpose", "OPERATING_SYSTEM") "}"
    relations = relations ",\n" relation("SPDXRef-Godwit", "DEPENDS_ON", "SPDXRef-OperatingSystem")
    print "{" member("spdxVersion", "SPDX-2.3") ", " member("dataLicense", "CC0-1.0") ", " \
        member("SPDXID", "SPDXRef-DOCUMENT") ", " member("name", name "-" version) ","
    print " " member("documentNamespace", "https://spdx.org/spdxdocs/" name "-" version "-" unique) ","
    print " \"creationInfo\": {" member("created", created) ", \"creators\": [\"Tool: godwit-" version "\"]},"
    print " \"packages\": [\n" packages "],\n \"relationships\": [\n" relations "]}"
}'
