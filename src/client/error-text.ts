/**
 * The messages that the command line recognises by their text, because they come without a usable error code. Where the
 * daemon sends a code, use hasRemoteCode() instead, so that the message can be reworded.
 */
import { messageOf } from '../base/errors.ts'

const TEXTS = {
  // dockerd sends no codes. Shoal's daemon uses the same words.
  unknownRoute: /page not found$/,
  outOfSequence: /update out of sequence/,
  noSuchImage: /No such image|image with reference \S+ was found but/,
  commandNotFound: /executable file not found|no such file or directory/,
  commandNotExecutable: /permission denied|not permitted|is a directory|exec format error/,
  /** Matches the gRPC status in Docker's prefix, which stands for many error codes. */
  leaderUnavailable: /code = (Unavailable|DeadlineExceeded)|does not have a leader|no leader/,
  rpcUnimplemented: /code = Unimplemented/,

  // Task statuses, plans and BuildKit's results have no field for a code.
  noSuitableNode: /^no suitable node/,
  noNodeForGlobalService: /^no active node meets its constraints$/,
  unhealthy: /unhealthy|keeps failing its health check|health check keeps failing/,
  startFailed: /^starting container failed/,
  ulimitRefused: /setrlimit `RLIMIT_(\w+)`/,
  volumesUnknown: /whose volumes are not known yet/,
  volumeLeftBehind: /left behind/,
  buildCanceled: /context canceled$/,
  buildExitCode: /did not complete successfully: exit code: (\d+)/,
  buildConnectionLost: /^(it ended without an answer|the connection has ended)$/,
  needsEmulation: /needs emulation/,

  // Details of errors whose code alone says too little.
  /** `port-in-use`: the refused service, and the service that has the port. */
  portConflict: /service (\S+): port .* by service '([^']*)'/,
  /** `network-in-use`: the plain container that is attached, with its node. */
  attachedContainer: /is in use by task \S+ \((the container .*)\)/,
  /** `port-unreachable`: the container runs, but does not accept the connection. */
  portClosed: /TCP port/,
  /** A log search that found nothing: the clause about the nodes that could not be asked. */
  unsearchedNodes: /(; .*)/,

  // OpenSSL and EC2.
  tlsFailure: /CERT|TLS|SSL|self-signed|EPROTO|certificate/i,
  tlsUnknownName: /unrecognized name/,
  ec2DryRunPassed: /\(DryRunOperation/,
  ec2FreeTierOnly: /instance type is not eligible for Free Tier/,
}

/** Whether an error or a message contains the named text. */
export function hasText(error: unknown, name: keyof typeof TEXTS): boolean {
  return TEXTS[name].test(messageOf(error))
}

/** The groups that the named pattern captures in an error or a message; empty if it does not match. */
export function captureText(error: unknown, name: keyof typeof TEXTS): readonly string[] {
  return TEXTS[name].exec(messageOf(error))?.slice(1) ?? []
}
