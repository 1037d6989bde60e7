import { messageOf, ShoalError } from '../../../src/base/errors.ts'
import { runProgram } from '../../../src/system/run-program.ts'
import type { Firewalld } from '../host-firewalls.ts'

/** A reload takes seconds on a small machine. */
const TIMEOUT_MS = 60_000

export class LinuxFirewalld implements Firewalld {
  async run(args: readonly string[], tolerated: readonly number[] = []): Promise<string> {
    const options = { environment: { ...process.env, LC_ALL: 'C' }, signal: AbortSignal.timeout(TIMEOUT_MS) }
    const failed = (reason: string): ShoalError =>
      new ShoalError('unavailable', 'firewalld-failed', `firewall-cmd ${args.join(' ')}: ${reason}`)
    const { status, stdout, stderr } = await runProgram(['firewall-cmd', ...args], options).catch((error: unknown) => {
      throw failed(messageOf(error))
    })
    if (status !== 0 && !tolerated.includes(status)) throw failed(stderr || stdout.trim())
    return stdout
  }
}
