/** Style sheets are bundled with the module that imports them. */
declare module '*.css';
