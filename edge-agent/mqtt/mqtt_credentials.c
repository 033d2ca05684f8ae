#include "edge-agent/mqtt/mqtt_credentials.h"

#include <string.h>

#include "base/err.h"
#include "base/files/stored_text.h"
#include "base/files/text_file.h"
#include "edge-agent/agent.h"
#include "edge-agent/link/edge_tls.h"
#include "edge-agent/source/known_sources.h"

#define LOGIN_MAX 4096

/* Two lines: user and password. */
static int read_login(struct mqtt_credentials *m, const char *path,
                      struct err *err)
{
    char *text, *end;
    int code = stored_text_read(path, LOGIN_MAX, &m->login_text, err);

    if (code != 0) {
        return err_wrap(err, code, "--mqtt-login-file");
    }
    text = (char *)m->login_text.data;
    end = strchr(text, '\n');
    if (end != NULL) {
        *end = '\0';
        m->password = end + 1; /* blanks at its end may be part of it */
        end[1 + strcspn(end + 1, "\r\n")] = '\0';
    }
    text = text_file_trim_line(text);
    m->user = text;
    return *text != '\0'
               ? 0
               : err_set(err, ERR_BAD_INPUT,
                         "--mqtt-login-file: must have the user on its first "
                         "line and the password on the second");
}

int mqtt_credentials_init(struct mqtt_credentials *m,
                          const struct agent_config *c, bool tls,
                          struct err *err)
{
    const char *paths[] = {tls ? c->mqtt_ca : NULL, c->mqtt_cert, c->mqtt_key,
                           c->mqtt_login_file};
    int code;

    if ((c->mqtt_cert == NULL) != (c->mqtt_key == NULL) ||
        (c->mqtt_cert != NULL && !tls)) {
        return err_set(err, ERR_BAD_INPUT,
                       "--mqtt-cert and --mqtt-key must be given together, and "
                       "require mqtts://");
    }
    *m = (struct mqtt_credentials){.config = c, .tls = tls};
    code = mqtt_credentials_load(m, err);
    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        if (paths[i] != NULL &&
            !known_sources_admit(c->data, paths[i], code == 0)) {
            return code;
        }
    }
    return 0;
}

int mqtt_credentials_load(struct mqtt_credentials *m, struct err *err)
{
    const struct agent_config *c = m->config;
    int code = 0;

    if (m->loaded) {
        return 0;
    }
    if (m->tls) {
        code = edge_tls_trust_file(c->mqtt_ca, &m->trust, err);
    }
    if (code == 0 && c->mqtt_cert != NULL) {
        code = edge_tls_trust_present(m->trust, c->mqtt_cert, c->mqtt_key, err);
    }
    if (code == 0 && c->mqtt_login_file != NULL) {
        code = read_login(m, c->mqtt_login_file, err);
    }
    if (code != 0) {
        mqtt_credentials_close(m);
        return code;
    }
    m->loaded = true;
    return 0;
}

void mqtt_credentials_close(struct mqtt_credentials *m)
{
    edge_tls_trust_free(m->trust);
    buf_wipe(&m->login_text);
    *m = (struct mqtt_credentials){.config = m->config, .tls = m->tls};
}
