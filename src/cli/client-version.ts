import { arch, platform } from 'node:os'
import { BUILD_ID } from '../base/build-id.ts'
import { VERSION } from '../base/version.ts'
import { API_VERSION } from '../client/api-client.ts'
import type { CliContext } from './cli-context.ts'
import { currentContext } from '../client/resolve-endpoint.ts'

/** Maps Node's architecture names to Go's. */
const ARCHITECTURES: Readonly<Record<string, string>> = { x64: 'amd64', ia32: '386' }

/** The "Client" section of `shoal version`, with Docker's field names. */
export function clientVersion(context: CliContext) {
  return {
    Platform: { Name: 'Shoal' },
    Version: VERSION,
    GitCommit: BUILD_ID,
    ApiVersion: API_VERSION,
    DefaultAPIVersion: API_VERSION,
    Os: platform() === 'win32' ? 'windows' : platform(),
    Arch: ARCHITECTURES[arch()] ?? arch(),
    Context: currentContext(context),
  }
}
