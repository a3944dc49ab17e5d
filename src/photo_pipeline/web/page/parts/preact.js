// Preact and its hooks. The API serves them in front of this script, where they define two globals.

export const createRef = preact.createRef;
export const h = preact.h;
export const render = preact.render;

export const useImperativeHandle = preactHooks.useImperativeHandle;
export const useLayoutEffect = preactHooks.useLayoutEffect;
export const useMemo = preactHooks.useMemo;
export const useRef = preactHooks.useRef;
export const useState = preactHooks.useState;
