// The functions of Asio that are not templates. cmake/CairnFlags.cmake turns on separate compilation.
#include "boost/asio/impl/src.hpp"
