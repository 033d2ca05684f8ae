// What went wrong, in one sentence, and what to do about it.

const known = {
  AccessDenied: ["You do not have permission to do this.",
    "Ask an administrator for a policy that allows it."],
  InvalidClientTokenId: ["This access key does not exist.",
    "Check that you copied all of it."],
  SignatureDoesNotMatch: ["The secret key is wrong.",
    "Type it again. If it is right, a proxy may be changing the Host header or its port."],
  Unreachable: ["This server does not respond.",
    "Check that it is running and that this machine can reach it. In a cluster, " +
    "every other server has this console, too."],
  InvalidBucketName: ["This is not a valid bucket name.", ""],
  NoSuchBucket: ["This bucket does not exist.", "It may have been deleted."],
  SlowDown: ["The server is overloaded.", "Try again soon."],
  ServiceUnavailable: ["The cluster is unavailable.",
    "A majority of the voting servers must be running. The overview shows which are " +
    "down."],
};

// HEAD is answered without a body, so without a code.
Object.assign(known, { "HTTP 403": known.AccessDenied,
  "HTTP 404": ["This object does not exist.", "It may have been deleted."],
  "HTTP 503": known.ServiceUnavailable });

const sentence = (text) => text.replace(/\.?$/, ".");

export function trouble(error) {
  const [title, advice] = known[error.code] ?? [sentence(error.message), ""];
  const said = known[error.code] && error.status > 0 &&
    sentence(`The server reports: ${error.message}`);
  const request = error.request && `Request ID: ${error.request}.`;

  return { title, advice: [advice, said, request].filter(Boolean).join(" ") };
}
