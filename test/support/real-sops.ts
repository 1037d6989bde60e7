import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { homedir, tmpdir } from 'node:os'
import { join } from 'node:path'
import { generateIdentity, identityToRecipient } from 'age-encryption'
import { missingPackages } from './conda-packages.ts'

const FOLDER = join(homedir(), '.cache/shoal/sops')

export interface AgeKey {
  readonly identity: string
  readonly recipient: string
}

/** Installs conda-forge's sops. @returns why it is missing; false when it is there */
export async function missingSops(): Promise<string | false> {
  return missingPackages(FOLDER, 'sops', ['go-sops'])
}

export async function newAgeKey(generate = generateIdentity): Promise<AgeKey> {
  const identity = await generate()
  return { identity, recipient: await identityToRecipient(identity) }
}

/** Runs sops on a file with this name and content, in an empty home. @param config the text of `.sops.yaml` */
export function sops(
  args: readonly string[],
  name: string,
  content: string | Uint8Array,
  { identity = '', config }: { readonly identity?: string; readonly config?: string } = {},
): Buffer {
  const folder = mkdtempSync(join(tmpdir(), 'shoal-sops-'))
  try {
    writeFileSync(join(folder, name), content)
    if (config !== undefined) writeFileSync(join(folder, '.sops.yaml'), config)
    const env = { HOME: folder, SOPS_AGE_KEY: identity, SOPS_DISABLE_VERSION_CHECK: '1' }
    return execFileSync(join(FOLDER, 'bin/sops'), [...args, name], { cwd: folder, env, stdio: 'pipe' })
  } finally {
    rmSync(folder, { recursive: true })
  }
}

export function encrypt(
  { recipient }: Pick<AgeKey, 'recipient'>,
  name: string,
  content: string | Uint8Array,
  ...flags: readonly string[]
): string {
  return sops(['encrypt', '--age', recipient, ...flags], name, content).toString()
}
