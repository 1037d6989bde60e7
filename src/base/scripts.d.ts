/** `./NAME.sh.js` and `./NAME.lua.js` have the text of NAME.sh and NAME.lua (deploy/package/embed-scripts.mjs). */
declare module '*.sh.js' {
  export const TEXT: string
}
declare module '*.lua.js' {
  export const TEXT: string
}
