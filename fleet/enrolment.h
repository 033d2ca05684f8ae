/* enrolment.h: what both ends know of an enrolment (docs/internals/WIRE.md). */
#ifndef GODWIT_FLEET_ENROLMENT_H
#define GODWIT_FLEET_ENROLMENT_H

/* An agent knows this refusal by its words, which released servers send too. */
#define ENROLMENT_KEY_TAKEN "this key already belongs to an enrolled device"

#endif
