// The lab's JavaScript skeleton imports these modules of Node, whose types are not installed.
declare module "node:console";
declare module "node:fs";
declare module "node:process";
declare module "node:readline";
