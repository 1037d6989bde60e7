import tseslint from 'typescript-eslint'

// Rules that find mistakes. The layout is Prettier's; who may import whom is test/rules/'s.
export default tseslint.config(
  { ignores: ['**/dist/', 'node_modules/', 'src/api/codec/schema.ts'] },
  {
    files: ['**/*.ts', '**/*.tsx'],
    extends: [tseslint.configs.recommendedTypeChecked],
    languageOptions: {
      parserOptions: {
        project: ['./tsconfig.json', './manager/raft-ts/tsconfig.json', './src/dashboard/page/tsconfig.json'],
        tsconfigRootDir: import.meta.dirname,
      },
    },
    linterOptions: { reportUnusedDisableDirectives: 'error' },
    rules: {
      // node:test awaits its tests itself.
      '@typescript-eslint/no-floating-promises': [
        'error',
        {
          allowForKnownSafeCalls: [
            { from: 'package', package: 'node:test', name: ['test', 'it', 'describe', 'suite'] },
          ],
        },
      ],
      // `async` without `await` turns a throw into a rejection, which callers rely on.
      '@typescript-eslint/require-await': 'off',
      // Messages without fields are empty interfaces.
      '@typescript-eslint/no-empty-object-type': ['error', { allowInterfaces: 'always' }],
      // `_name` is there for its place or its lifetime (`using`).
      '@typescript-eslint/no-unused-vars': [
        'error',
        { argsIgnorePattern: '^_', varsIgnorePattern: '^_', destructuredArrayIgnorePattern: '^_' },
      ],
      '@typescript-eslint/no-unnecessary-condition': ['error', { allowConstantLoopConditions: true }],
      'no-unreachable': 'error',
      'no-restricted-properties': [
        'error',
        { property: 'getPeerX509Certificate', message: 'It leaks the issuers; use getPeerCertificate(true).' },
      ],
      // What `try`, `using` and `await using` end must not still be needed.
      '@typescript-eslint/return-await': ['error', 'error-handling-correctness-only'],
    },
  },
)
