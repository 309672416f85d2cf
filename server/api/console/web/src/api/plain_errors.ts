// Members write their errors for programs, and etcd's clients compare some of the texts. This words them for people.
const NO_QUORUM = "The cluster may have lost its quorum. The overview shows which members are down.";

const WORDINGS: [RegExp, string][] = [
  [/^the body is no|TYPE_U?INT/, "A number is not valid. Give a whole number that is neither negative nor huge."],
  [/^invalid auth management/, "The user root and its role root must stay while authentication is on."],
  [/^user name is empty/, "You are not logged in."],
  [/^invalid auth token/, "The token is not valid, or has ended."],
  [/^bcrypt: password length/, "A password can have 72 bytes at most."],
  [/give it in `ports`/, "Write the address as HOST, HOST:PORT or [IPV6]:PORT."],
  [/^ports\[\d+\]\.number/, "A port is a number from 1 to 65535."],
  [/this generation of it is over/, "The instance was registered again in the meantime."],
  [/^no leader/, `The member knows no leader. ${NO_QUORUM}`],
  [/^request timed out/, `The call has timed out. ${NO_QUORUM}`],
];

export function plainError(message: string): string {
  const text = message.replace(/^(rpc error: code = \w+ desc = )?(etcdserver: )?/, "");
  return WORDINGS.find(([pattern]) => pattern.test(text))?.[1] ?? text;
}
