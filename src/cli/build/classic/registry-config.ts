import type { CredentialStore } from '../../registry/credential-store.ts'

/**
 * The credentials of all registries as the header X-Registry-Config, since only the daemon knows which images a build
 * needs; undefined for none.
 */
export async function registryConfig(store: CredentialStore): Promise<string | undefined> {
  const all = await store.all()
  return all.size === 0 ? undefined : Buffer.from(JSON.stringify(Object.fromEntries(all))).toString('base64url')
}
